/** With the lab's iptables 1.8.9. `npm run test:long` has all combinations, also with the image's 1.8.11. */
import { testNativeFirewall, testNativeRule } from './native-rules.ts';

testNativeRule("a VPN's chain", 'before the start');
testNativeRule('a state in INPUT', 'during a run', '-i eth0 -j DROP');
testNativeRule('masquerade', 'before the start');
testNativeFirewall();
