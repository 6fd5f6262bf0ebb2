import { delimiter } from "node:path"
import { pathToFileURL } from "node:url"
import { BUNDLES } from "./bundled.ts"

// Before each test file: the tests load their packages from the bundle too, which saves seconds per worker.
const [packages] = process.env[BUNDLES]!.split(delimiter)
await import(pathToFileURL(packages!).href)
