import './package.ts';
