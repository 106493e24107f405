/** The application. On port 80 it stands in for nginx. */
import { createServer } from 'node:http';

for (const port of [80, 8080])
  createServer({ keepAliveTimeout: 0 }, (_request, response) => response.end('web\n')).listen(port);
