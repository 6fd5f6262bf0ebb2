import { formatCount } from "../../../../core/base/for-server.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import { colour } from "../../terminal/colours.ts"
import { oneLine } from "../../terminal/table.ts"

export const APPLY =
  operation(`mutation ($files: [SeedFileInput!]!, $abis: JSON, $prune: Boolean, $pruneLists: Boolean, $dryRun: Boolean, $ifPlan: ID) {
    applySeeds(files: $files, abis: $abis, prune: $prune, pruneLists: $pruneLists, dryRun: $dryRun, ifPlan: $ifPlan) {
      id: fingerprint changes { kind id: resource action keys differences { key before after } values { added removed adopted } } unchanged warnings
    }
  }`)

export type Plan = ResultOf<typeof APPLY>["applySeeds"]
type Change = Plan["changes"][number]

const ACTIONS = {
  CREATE: { sign: "+", style: colour.good, planned: "to create", done: "created" },
  CHANGE: { sign: "~", style: colour.warning, planned: "to change", done: "changed" },
  DELETE: { sign: "-", style: colour.bad, planned: "to delete", done: "deleted" },
}

export const countOf = ({ changes }: Plan, action: Change["action"]): number =>
  changes.filter((change) => change.action === action).length

const part = (verb: string, count: number, rest = "") =>
  count === 0 ? [] : [`${verb} ${formatCount(count)} ${count === 1 ? "value" : "values"}${rest}`]

const detailsOf = ({ keys, values }: Change): ReadonlyArray<string> => {
  if (values === null) return keys
  return [
    ...part("adds", values.added),
    ...part("removes", values.removed),
    ...part("takes over", values.adopted, " from the API"),
  ]
}

/** A line for each change, each changed value and each warning. */
export const planLines = ({ changes, warnings }: Plan): ReadonlyArray<string> => [
  ...changes.flatMap((change) => {
    const { sign, style } = ACTIONS[change.action]
    const details = detailsOf(change).join(", ")
    return [
      style(oneLine(`${sign} ${change.kind.toLowerCase()} ${change.id}`)) + (details && oneLine(`: ${details}`)),
      ...change.differences.map(({ key, before, after }) =>
        oneLine(`    ${key}: ${before ?? "(not set)"} -> ${after ?? "(not set)"}`),
      ),
    ]
  }),
  ...warnings.map((warning) => `${colour.warning("warning")}: ${oneLine(warning)}`),
]

export const summaryOf = (plan: Plan, tense: "planned" | "done"): string => {
  const counts = (["CREATE", "CHANGE", "DELETE"] as const)
    .filter((action) => countOf(plan, action) > 0)
    .map((action) => `${formatCount(countOf(plan, action))} ${ACTIONS[action][tense]}`)
  return colour.heading(`${counts.join(", ") || "nothing to change"}, ${formatCount(plan.unchanged)} unchanged`)
}
