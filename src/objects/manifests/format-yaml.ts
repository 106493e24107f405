import { Document, Scalar, isScalar, visit } from 'yaml';

/** A list of plain values is written on one line if its entries are at most this long in total. */
const inlineLength = 70;

/**
 * Writes one YAML document, without fields that are undefined. Text reads back as the same text in YAML 1.2 and in
 * YAML 1.1, which kubectl speaks: there, `no` is a boolean and `1:2:3:4:5:6:7:8` is a number.
 */
export function formatYaml(value: unknown): string {
  const document = new Document(value, { compat: 'yaml-1.1', aliasDuplicateObjects: false });
  visit(document, {
    Seq(_key, list) {
      list.flow =
        list.items.every(isScalar) &&
        list.items.map(({ value }) => String(value)).join(', ').length <= inlineLength;
    },
    Scalar(_key, scalar) {
      // Some parsers do not accept a colon in a plain value of a one-line list.
      if (typeof scalar.value === 'string' && /[^ -~]|:/.test(scalar.value))
        scalar.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return (
    document
      .toString({ lineWidth: 0, flowCollectionPadding: false, doubleQuotedAsJSON: true })
      // JSON quoting leaves these characters unescaped, but YAML 1.1 rejects them or reads them as line breaks, or they
      // change the direction of the displayed text.
      .replaceAll(
        /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff\p{Bidi_Control}]/gu,
        (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
      )
  );
}
