import { relative, resolve } from "node:path"
import { Effect } from "effect"
import type { WatchedAddress } from "../../../../core/model/for-server.ts"
import { readAbiFile } from "../../../seeds/abi-files.ts"
import { failed } from "../../client/command-failed.ts"

/** The ABI that `--abi` names. */
export interface GivenAbi {
  /** Its items, as a server gets them. */
  readonly content: NonNullable<WatchedAddress["abi"]>
  /** How a seed file names it. */
  readonly reference: { readonly file: string }
}

/** Reads the file of `--abi`. Its path is relative to the working directory, and that in a seed to the seeds. */
export const readAbiFlag = Effect.fnUntraced(function* (path: string, seedsDirectory: string) {
  const read = yield* readAbiFile(resolve(path), "the working directory")
  if ("problem" in read && /^\s*(?:[[{]|event |function |https?:)/.test(path))
    return yield* failed("nothing was written: --abi takes the path of a file, so save the ABI to one first")
  if ("problem" in read) return yield* failed(`nothing was written: --abi ${JSON.stringify(path)} ${read.problem}`)
  const file = relative(seedsDirectory, path).replaceAll("\\", "/")
  return { content: read.abi, reference: { file } } satisfies GivenAbi
})
