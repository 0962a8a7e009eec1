// The libraries of animation.js have no types of their own.
declare module "gifenc";
declare module "pngjs";
