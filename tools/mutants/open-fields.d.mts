export function loadWithOpenFields(entry: URL): Promise<unknown>;
