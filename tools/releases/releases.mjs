/** The released commits, oldest first. Everything that one of them offered must keep working. */
export const releases = ['d69f717', 'df7de959', 'a0db18cf', '5a8709b2'];
