import type { ControllerRef } from '#api';
import { apiVersionOf, type ResourceType } from '#kube';

/** Whether an owner is of this type. The group is compared too, because Knative, for example, also has a Service. */
export function isOwnerOfType(type: ResourceType, owner: ControllerRef | undefined): owner is ControllerRef {
  return owner?.kind === type.kind && owner.apiVersion === apiVersionOf(type);
}
