import { createRoot } from 'react-dom/client';
import { App } from './ui/app.js';
import { Player } from './ui/player.js';

const player = await Player.create();
// The page is drawn meanwhile, and says that it is replaying.
if (location.hash !== '') void player.openAddress(location.hash);
createRoot(document.getElementById('root')!).render(<App player={player} />);
