// Runs all test files in one process, so that they share one browser and one lab. Arguments such as `link` choose files.

import { readdirSync } from "node:fs";

const all = readdirSync(new URL(".", import.meta.url)).filter((name) => name.endsWith(".test.js"));
const chosen = process.argv.slice(2).map((name) => `${name}.test.js`);
const files = chosen.length > 0 ? chosen : all;
await Promise.all(files.map((file) => import(`./${file}`)));
