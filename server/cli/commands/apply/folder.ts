import { Effect, FileSystem } from "effect"
import { dataMessage, isDataText, isLinesSeed } from "../../../../core/definitions/for-server.ts"
import { firstProblems, type Problem, problemText, tooLarge } from "../../../../core/model/for-server.ts"
import { MAX_UPLOAD_BYTES } from "../../../http/upload.ts"
import { readDirectory } from "../../../seeds/directory.ts"
import { adviceFor, overlookedIn } from "../../../seeds/overlooked.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { oneLine } from "../../terminal/table.ts"

export const refused = (directory: string, problems: ReadonlyArray<Problem>) =>
  new CommandFailed({
    reason: [
      `${directory} was refused, and nothing was changed:`,
      ...firstProblems(problems).map((problem) => `  ${oneLine(problemText(problem))}`),
    ].join("\n"),
  })

/** The bytes of an upload that are reserved for the operation and its other variables. */
const RESERVED_BYTES = 10_000

/** Reads a seeds directory as the variables of `applySeeds`. Each ABI is sent once, however many monitors name it. */
export const readFolder = Effect.fnUntraced(function* (directory: string) {
  yield* (yield* FileSystem.FileSystem).readDirectory(directory).pipe(
    Effect.mapError((cause) => {
      const reasons: Partial<Record<typeof cause.reason._tag, string>> = {
        NotFound: "it does not exist",
        PermissionDenied: "this user may not read it",
        BadResource: `it is a file, and apply takes a whole directory; ${adviceFor(directory)}`,
      }
      const why = reasons[cause.reason._tag] ?? cause.message
      return new CommandFailed({ cause, reason: `cannot read the directory ${directory}: ${why}` })
    }),
  )
  const read = yield* readDirectory(directory)
  const { files, ignored } = read
  const problems = [...read.problems, ...(yield* overlookedIn(directory, read))]
  const abis = new Map<string, unknown>()
  for (const file of files) {
    // The server would refuse it too, but only after the upload.
    if (!isLinesSeed(file) && isDataText(file.kind, file.text))
      problems.push({ path: file.path, message: dataMessage(file.kind) })
    for (const [path, abi] of Object.entries(file.abis ?? {})) {
      if ("abi" in abi) abis.set(path, abi.abi)
      else problems.push({ path: file.path, message: `its ABI file ${JSON.stringify(path)} ${abi.problem}` })
    }
  }
  if (problems.length > 0) return yield* refused(directory, problems)
  const content = {
    files: files.map(({ kind, path, text }) => ({ kind: kind.toUpperCase(), path, text })),
    abis: Object.fromEntries(abis),
  }
  const bytes = [...content.files, content.abis].reduce(
    (sum, part) => sum + Buffer.byteLength(JSON.stringify(part)) + 1,
    RESERVED_BYTES,
  )
  if (bytes > MAX_UPLOAD_BYTES) {
    const message = `it ${tooLarge(MAX_UPLOAD_BYTES)}; move its longest lists to the server's own seeds directory`
    return yield* refused(directory, [{ path: "", message }])
  }
  return { content, ignored }
})
