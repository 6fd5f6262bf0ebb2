import type { Problem } from "../../../core/model/for-server.ts"
import { type RefusedSeeds, SeedStatus } from "../../seeds/status.ts"
import { builder } from "../builder.ts"
import { run } from "../run.ts"

const SeedProblem = builder.objectRef<Problem>("SeedProblem").implement({
  description: "A problem in a seed file.",
  fields: (t) => ({
    path: t.exposeString("path", { description: "The file, and the place in it." }),
    message: t.exposeString("message", { description: "What is wrong." }),
  }),
})

const RefusedSeedsType = builder.objectRef<RefusedSeeds>("RefusedSeeds").implement({
  description:
    "Changed seed files that were not applied. The next start fails on them, or omits them if they are YAML.",
  fields: (t) => ({
    since: t.expose("since", { type: "DateTime", description: "When they were first refused." }),
    problems: t.expose("problems", {
      type: [SeedProblem],
      description: "The first 20 problems of the current files, and a count of the rest.",
    }),
  }),
})

builder.queryField("refusedSeeds", (t) =>
  t.field({
    type: RefusedSeedsType,
    nullable: true,
    description: "Set from when this process refuses changed seed files until they are fixed.",
    resolve: (_, __, context) =>
      run(
        context,
        SeedStatus.use(({ refused }) => refused),
      ),
  }),
)
