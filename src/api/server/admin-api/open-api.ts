/** The description of the admin API in OpenAPI 3.1. */

import { rolesFor } from '../../../network/rpc/index.ts';
import { packageVersion } from '../../../runtime/io/index.ts';
import { type AdminRoute, adminRoutes } from './routes.ts';
import { errorSchema, type Schema, text } from './schemas.ts';

export const openApiRoute: AdminRoute = {
  method: 'GET',
  path: '/admin/openapi.json',
  name: 'getOpenApi',
  summary: 'This description.',
  answer: { type: 'object' },
  run: async () => ({
    openapi: '3.1.0',
    info: { title: 'Themis admin API', version: packageVersion() },
    paths: Object.fromEntries(
      [...adminRoutes, openApiRoute].map((route) => {
        return [route.path, { [route.method.toLowerCase()]: operationOf(route) }];
      }),
    ),
    components: {
      schemas: { Error: errorSchema },
      securitySchemes: {
        certificate: { type: 'mutualTLS', description: 'A client certificate with the role.' },
      },
    },
  }),
};

const json = (schema: Schema | { $ref: string }) => ({ 'application/json': { schema } });

function operationOf({ method, path, name, summary, query = {}, body, answer }: AdminRoute) {
  const roles = rolesFor(`${method} ${path}`);
  const inPath = path.includes('{id}')
    ? [{ name: 'id', in: 'path', required: true, schema: text }]
    : [];
  const inQuery = Object.entries(query).map(([name, schema]) => ({ name, in: 'query', schema }));
  return {
    operationId: name,
    summary,
    security: roles.length === 0 ? [] : [{ certificate: roles }],
    parameters: [...inPath, ...inQuery],
    ...(body !== undefined && { requestBody: { required: false, content: json(body) } }),
    responses: {
      [method === 'POST' ? 202 : 200]: { description: 'Success.', content: json(answer) },
      default: {
        description: 'A typed error.',
        content: json({ $ref: '#/components/schemas/Error' }),
      },
    },
  };
}
