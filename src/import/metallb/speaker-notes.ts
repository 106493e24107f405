/** lvs-operator does not speak BGP, so everything about sessions and routes goes to a speaker. */
import { dropped, quote, type Note } from '../notes.ts';
import type { Field } from './field.ts';

export const toSpeaker = 'Set it in the BGP speaker of the directors (docs/bgp.md).';

/** The API server fills these in. A speaker that follows docs/bgp.md announces single addresses too. */
const defaults = new Map([
  ['aggregationlength', 32],
  ['aggregationlengthv6', 128],
  ['localpref', 0],
]);

/** Returns a note for each field of a BGP advertisement that has an effect. It quotes no value. */
export function noteBgpSettings(settings: readonly Field[]): readonly Note[] {
  return settings
    .filter(({ isSet, key, value }) => isSet && value !== defaults.get(key.replaceAll('-', '').toLowerCase()))
    .map(({ at, key }) => dropped(at, `The field ${quote(key)}. ${toSpeaker}`));
}
