/** The application. */
import { createServer } from 'node:http';

createServer({ keepAliveTimeout: 0 }, (_request, response) => response.end('web\n')).listen(8080);
