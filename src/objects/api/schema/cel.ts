/**
 * A rule in the Common Expression Language, which the Kubernetes API server (1.32 or later) evaluates before it stores
 * an object. It is one entry of `x-kubernetes-validations`, with its location in the schema.
 *
 * The API server rejects a whole CRD if the estimated cost of a rule is too high, and it derives the size of a value
 * only from the limits of a field: `string(number) + text` and functions of the result of `split` count as unbounded.
 * Messages that contain values therefore use `format`, which costs only as much as its pattern.
 */
export interface CelRule {
  /** The path of the node that carries the rule and is its `self`. `['spec', 'ports', '[]']` means every port. */
  readonly at: readonly string[];
  readonly rule: string;
  /** The message for users. With `messageExpression`, it is the fallback in case that expression fails. */
  readonly message: string;
  /** A CEL expression that computes the message. */
  readonly messageExpression?: string;
  /** The offending field, relative to `at`, such as `.endPort`. */
  readonly fieldPath?: string;
  /** The reason that the API server reports for the rejection. The default is `FieldValueInvalid`. */
  readonly reason?: 'FieldValueRequired' | 'FieldValueForbidden';
}

/** A rule as it appears inside a schema. */
export type CelValidation = Omit<CelRule, 'at'>;

/**
 * CEL `isIP` rejects what `parseIpAddress` rejects: leading zeros, zones and IPv4-mapped addresses (kubernetes:
 * staging/src/k8s.io/apiserver/pkg/cel/library/ip.go, parseIPAddr).
 */
export const isIpAddressCel = 'isIP(self)';

/**
 * `isCIDR` accepts host bits in the Kubernetes versions that we support, so the CIDR is compared with its masked form.
 */
export const isCidrCel = 'isIP(self) || (isCIDR(self) && cidr(self) == cidr(self).masked())';

const rangeStartCel = "self.substring(0, self.indexOf('-')).trim()";
const rangeEndCel = "self.substring(self.indexOf('-') + 1).trim()";

/** CEL cannot order addresses, so this rule does not detect a range that ends before it begins. */
export const isIpRangeCel =
  `self.contains('-') ? (isIP(${rangeStartCel}) && isIP(${rangeEndCel}) && ip(${rangeStartCel}).family() == ip(${rangeEndCel}).family()) : ` +
  `(${isCidrCel})`;
