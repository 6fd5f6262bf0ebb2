import { Actions, type RepairedMatch, type RepairReport } from "../../../core/actions/for-server.ts"
import { builder } from "../builder.ts"
import { defined } from "../input.ts"
import { arg, mutation } from "../mutation.ts"

const RepairStepType = builder.enumType("RepairStep", {
  description: "What a repair does about a match.",
  values: {
    APPLY: { value: "apply", description: "It runs the action's `apply`." },
    REVERT: { value: "revert", description: "It runs the action's `revert`, with the payload that `apply` got." },
    RECORD: { value: "record", description: "It changes only blockwatcher's records." },
    NONE: { value: "none", description: "It changes nothing." },
  } as const,
})

const RepairedMatchType = builder.objectRef<RepairedMatch>("RepairedMatch").implement({
  description: "A match that a repair has looked at.",
  fields: (t) => ({
    match: t.exposeID("match", { description: "The match's id." }),
    step: t.expose("step", { type: RepairStepType, description: "What the repair does about it." }),
    reason: t.exposeString("reason", { description: "Why it takes that step." }),
  }),
})

const RepairReportType = builder.objectRef<RepairReport>("RepairReport").implement({
  description: "What a repair has begun, or would do.",
  fields: (t) => ({
    applied: t.exposeInt("applied", { description: "How many matches it applies." }),
    reverted: t.exposeInt("reverted", { description: "How many matches it reverts." }),
    recorded: t.exposeInt("recorded", { description: "How many matches it only records." }),
    matches: t.expose("matches", { type: [RepairedMatchType], description: "The first 1000 matches." }),
    unfinished: t.exposeInt("unfinished", {
      description: "How many deliveries of the action's repairs have not succeeded yet.",
    }),
    warnings: t.exposeStringList("warnings", { description: "What is left for you to do." }),
  }),
})

mutation("repairAction", {
  scope: "admin",
  type: RepairReportType,
  description:
    "Runs the `apply` or `revert` of a `whileStanding` action, so that it agrees with the chain, and waits up to 20 " +
    "seconds for those runs. CONFLICT, with nothing changed, if the records or the nodes leave a doubt about a named match.",
  args: {
    action: arg.id({ description: "The action's name." }),
    matches: arg.idList({
      required: false,
      description:
        "Up to 1000 ids of matches or payments. Without any, it repairs what a restore of the program's database has undone.",
    }),
    dryRun: arg.boolean({ required: false, description: "Whether it only reports what it would do." }),
    byHand: arg.boolean({
      required: false,
      description: "Whether you have corrected your own tables for `matches`. It then records that, and runs nothing.",
    }),
  },
  resolve: ({ action, ...options }) => Actions.use((actions) => actions.repair(action, defined(options))),
})
