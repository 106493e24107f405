import assert from 'node:assert/strict';
import { it } from 'node:test';
import { keywordAdvice } from '../../../../src/admin/import/keepalived/unread.ts';
import { infoNote } from '../../../../src/admin/import/notes.ts';
import { inertLines } from './behaviour/inert-keywords.ts';

it('each pattern of keywords that import only notes has a line in the behaviour test', () => {
  const played = Object.values(inertLines).join('\n').match(/^\S+/gm) ?? [];
  const exempt = [
    // Every scenario has it.
    'authentication',
    // These need daemons that the lab lacks.
    'enable_dbus',
    // IPv6 addresses imply it, and keepalived does not start with it and IPv4 addresses.
    'native_ipv6',
    // It needs unicast peers, which no scenario has.
    'unicast_ttl',
    // These are carried over or counted wherever they have an effect.
    ...'track_interface nb_get_retry global_tracking sync_group_tracking_weight umask set_supplementary_groups'.split(
      ' ',
    ),
  ];
  const unproven = keywordAdvice
    .filter(({ note }) => note === infoNote)
    .flatMap(({ keywords }) => keywords.source.slice('^(?:'.length, -')$'.length).split(/\|(?![^(]*\))/))
    .filter((pattern) => ![...played, ...exempt].some((keyword) => new RegExp(`^${pattern}$`).test(keyword)));
  assert.deepEqual(unproven, []);
});
