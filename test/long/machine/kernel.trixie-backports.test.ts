import './kernel.ts';
