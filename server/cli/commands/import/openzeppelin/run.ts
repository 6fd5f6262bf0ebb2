import { Console, Effect } from "effect"
import { oneLine } from "../../../../../core/base/for-server.ts"
import { firstProblems, problemText } from "../../../../../core/model/for-server.ts"
import { CommandFailed } from "../../../client/command-failed.ts"
import { dotEnvFile, writeNewFiles } from "../../../files/new-files.ts"
import { importMonitors } from "./monitors.ts"
import { importNetworks } from "./networks.ts"
import { Output } from "./output.ts"
import { readConfiguration, type Source } from "./read.ts"
import { reportOf } from "./report.ts"
import { importTriggers } from "./triggers.ts"

const refuseProblems = (directory: string, sources: ReadonlyArray<Source>) => {
  const problems = sources.flatMap(({ name: path, problems }) => problems.map((message) => ({ path, message })))
  const lines = firstProblems(problems).map((problem) => `  ${oneLine(problemText(problem))}`)
  const reason = [`${directory} cannot be imported, and nothing was written:`, ...lines].join("\n")
  return problems.length === 0 ? Effect.void : Effect.fail(new CommandFailed({ reason }))
}

/** Converts a configuration of OpenZeppelin Monitor to seeds in `out`, and prints a report. */
export const runImport = Effect.fnUntraced(function* (directory: string, out: string) {
  if (out.trim() === "") return yield* new CommandFailed({ reason: "--out is empty; name the directory to write" })
  const { networks, triggers, monitors } = yield* readConfiguration(directory)
  const sources = [...networks, ...triggers, ...monitors]
  const output = new Output(sources)
  const known = { networks: importNetworks(networks, output), sinks: importTriggers(triggers, output) }
  // Otherwise each monitor would also report the references to a broken file.
  yield* refuseProblems(directory, sources)
  importMonitors(monitors, known, output)
  yield* refuseProblems(directory, sources)
  const variables = output.variables.all
  yield* writeNewFiles(out, [...output.seeds, ...(variables.length === 0 ? [] : [dotEnvFile(variables)])])
  return yield* Console.log(reportOf(sources, output, out))
})
