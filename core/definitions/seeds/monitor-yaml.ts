import { Effect } from "effect"
import type { Problem } from "../../model/problem.ts"
import { Refused } from "../error.ts"
import { noResourceMessage } from "./data-file.ts"
import { seedProblem } from "./keys.ts"
import { mistakesOf, readSeedFiles, type Seed } from "./read.ts"

const FILE = "monitor.yaml"

const withoutFile = (problem: Problem): Problem => ({ ...problem, path: problem.path.slice(FILE.length + 1) })

/** Removes a problem's line and column within its expression, which would be taken for those in the YAML text. */
const withoutPlace = ({ path, message }: Problem): Problem => ({
  path,
  message: message.replace(/^line \d+, column \d+: /, ""),
})

const refuse = (problems: ReadonlyArray<Problem>) => new Refused({ resource: "monitor", problems })

/** Reads the text of one monitor as a seed file is read. `locate` adds the line and column to later problems. */
export const readMonitorYaml = Effect.fnUntraced(function* (
  text: string,
): Effect.fn.Return<Pick<Seed, "input" | "locate">, Refused> {
  const { seeds, problems } = yield* readSeedFiles([{ kind: "monitor", path: FILE, text }])
  const [seed, second] = seeds
  if (second !== undefined) {
    const located = second.locate([{ path: "", message: "a second monitor begins here; keep only one" }])
    return yield* refuse(located.map(({ message }) => ({ path: "", message })))
  }
  // The advice for a file without a monitor is about its folder.
  const mistakes = [...problems, ...mistakesOf(seeds)].filter(({ message }) => message !== noResourceMessage("monitor"))
  if (mistakes.length > 0) return yield* refuse(mistakes.map(withoutFile))
  if (seed === undefined)
    return yield* refuse([{ path: "", message: "expected a monitor with the keys id, network and selector" }])
  return {
    input: seed.input,
    locate: (found) =>
      seed.locate(found.map((problem) => seedProblem("monitor", withoutPlace(problem)))).map(withoutFile),
  }
})
