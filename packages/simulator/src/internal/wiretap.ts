export type { FlightControls, LossCause, Wiretap } from '../network.js';
