export { respondWithJob as GET } from '../../job.js';
