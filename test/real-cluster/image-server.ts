/** `node image-server.ts FOLDER`: the pull side of the OCI distribution API, for the images of images.ts. */
import { createReadStream, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { blobPath } from '../../tools/release/oci-layout.ts';
import { imageRepository, pullAccount } from './topology.ts';

const [folder = ''] = process.argv.slice(2);
const { hostname, port } = new URL(`http://${imageRepository}`);

createServer((request, response) => {
  const [, name = '', kind, reference = ''] =
    /^\/v2\/([\w/-]+)\/(manifests|blobs)\/([\w:.-]+)/.exec(request.url ?? '') ?? [];
  const login = `Basic ${btoa(`${pullAccount.USER}:${pullAccount.PASSWORD}`)}`;
  if (name.startsWith('private/') && request.headers.authorization !== login)
    return void response.writeHead(401, { 'www-authenticate': 'Basic realm="images"' }).end();
  const file = path.join(
    folder,
    reference.startsWith('sha256:') ? blobPath(reference) : `${name}/${reference}`,
  );
  const found = statSync(file, { throwIfNoEntry: false });
  console.log(request.method, request.url, found?.size);
  if (found?.isFile() !== true) return void response.writeHead(404).end();
  const type =
    kind === 'manifests' ? JSON.parse(readFileSync(file, 'utf8')).mediaType : 'application/octet-stream';
  response.writeHead(200, { 'content-type': type, 'content-length': found.size });
  // A node that loses its power in the middle of a pull asks again.
  pipeline(createReadStream(file), response, () => {});
}).listen(Number(port), hostname);
