import { existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"

const findRoot = (directory: string): string =>
  existsSync(join(directory, "package.json")) ? directory : findRoot(dirname(directory))

/** The package's root folder, whether it runs from the sources or from dist/. */
export const packageRoot = findRoot(import.meta.dirname)

export const { version } = JSON.parse(readFileSync(join(packageRoot, "package.json"), "utf8")) as { version: string }
