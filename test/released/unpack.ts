import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { Effect } from "effect"
import { temporaryFolder } from "../support/process.ts"
import { recorded, type Release } from "./releases.ts"

/** The content of a recording's file `NAME.gz`. */
export const unpack = (release: Release, name: string): Buffer =>
  gunzipSync(readFileSync(recorded(release, `${name}.gz`)))

/** Unpacks a recording's file into a temporary folder, and returns its path. */
export const unpackToFile = Effect.fnUntraced(function* (release: Release, name: string) {
  const path = join(yield* temporaryFolder, name)
  writeFileSync(path, unpack(release, name))
  return path
})
