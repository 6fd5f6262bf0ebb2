import { realpathSync } from "node:fs"
import { join, resolve, sep } from "node:path"
import { oneLine, shellWord } from "../../../../../core/base/for-server.ts"
import type { Output } from "./output.ts"
import type { Source } from "./read.ts"

/** How to run this program in a folder. `npx` finds it only inside its project. */
const programIn = (folder: string): string => {
  const project = process.env["npm_config_local_prefix"]
  const isInProject = project !== undefined && `${resolve(folder)}${sep}`.startsWith(`${project}${sep}`)
  return isInProject ? "npx blockwatcher" : [process.execPath, realpathSync(process.argv[1]!)].map(shellWord).join(" ")
}

const section = (heading: string, lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length === 0 ? [] : ["", heading, ...lines.map((line) => `  ${oneLine(line)}`)]

const counted = ({ seeds }: Output, kind: string): string => {
  const { length } = seeds.filter(({ path }) => path.startsWith(`${kind}s/`))
  return `${length} ${kind}${length === 1 ? "" : "s"}`
}

/** The result, what became of each file, and then what the user has to do. */
export const reportOf = (sources: ReadonlyArray<Source>, output: Output, out: string): string => {
  const { variables, differing, repeating, idle, seeds } = output
  const counts = ["network", "monitor", "sink", "list"].map((kind) => counted(output, kind))
  const unset = variables.all.filter(({ value }) => value === undefined)
  const check = `cd ${shellWord(out.startsWith("-") ? `./${out}` : out)} && BLOCKWATCHER_SEEDS_DIR=. ${programIn(out)} check`
  return [
    seeds.length === 0 ? "Nothing could be imported." : `Wrote ${counts.join(", ")} to ${out}.`,
    ...(variables.all.length === 0
      ? []
      : [
          `Secrets are in ${join(out, ".env")}. Keep it out of version control, and copy it to where the server starts.`,
        ]),
    "",
    ...sources.flatMap(({ name, written, notes }) =>
      written.length + notes.size === 0
        ? []
        : [
            oneLine(written.length === 0 ? name : `${name} -> ${written.join(", ")}`),
            ...Array.from(notes, (note) => `  - ${oneLine(note)}`),
          ],
    ),
    ...section("These monitors are disabled until you correct them. Each file says why:", differing),
    ...section(
      "These monitors select the same transactions as before, but one transaction can alert twice:",
      repeating,
    ),
    ...section(
      "No monitor watches these networks, so you can delete their files:",
      idle.size === 0 ? [] : [[...idle].join(", ")],
    ),
    ...section(
      `Set these variables in ${join(out, ".env")} or in the environment:`,
      unset.map(({ name, comment }) => `${name}: ${comment}`),
    ),
    ...(seeds.length === 0 ? [] : ["", "Next, check the result:", `  ${check}`]),
  ].join("\n")
}
