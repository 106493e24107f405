import type * as z from 'zod';
import { openApiSchema, type OpenApiOptions, type OpenApiSchema } from './open-api.ts';

/**
 * Returns the status schema of a kind. Ready defaults to Unknown, so that tools that wait for an object (Argo CD, Flux,
 * Helm) do not consider a new one ready. A kind without `observedGeneration` never gets Ready, so it has no default.
 */
export function statusOpenApi(status: z.ZodObject, options: OpenApiOptions): OpenApiSchema {
  const schema: OpenApiSchema = {
    description: 'Observed state of the object. Only the operator writes it.',
    ...openApiSchema(status, options),
  };
  if (!('observedGeneration' in status.shape)) return schema;
  return {
    ...schema,
    default: {
      conditions: [
        {
          type: 'Ready',
          status: 'Unknown',
          reason: 'Pending',
          message: 'The operator has not processed this object yet.',
          lastTransitionTime: '1970-01-01T00:00:00Z',
        },
      ],
    },
  };
}
