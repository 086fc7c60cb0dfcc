/** A member's name, unique in its cluster: `S1`, or an access point such as `127.0.0.20:8000`. */
export type NodeId = string;
