import { Actions, type RetireReport } from "../../../core/actions/for-server.ts"
import { builder } from "../builder.ts"
import { defined } from "../input.ts"
import { arg, mutation } from "../mutation.ts"

const RetireReportType = builder.objectRef<RetireReport>("RetireReport").implement({
  description: "What retiring an action has done, or would do.",
  fields: (t) => ({
    action: t.exposeID("action", { description: "The action's name." }),
    cancelled: t.exposeInt("cancelled", { description: "How many of its deliveries it cancels." }),
    unconfirmed: t.exposeInt("unconfirmed", {
      description: "How many matches it drops that waited for confirmations.",
    }),
    spared: t.exposeInt("spared", {
      description: "How many deliveries it leaves as they are, because they have called a provider.",
    }),
    warning: t.exposeString("warning", {
      nullable: true,
      description:
        "Set if the action has applied matches, or retractions that have not run. Retiring then needs `force`.",
    }),
  }),
})

mutation("retireAction", {
  scope: "admin",
  type: RetireReportType,
  description:
    "Ends an action's subscriptions, and cancels its unfinished deliveries. It keeps applied matches and payments. " +
    "CONFLICT, with nothing changed, if a process runs the action, if it needs `force`, or if this process lacks the " +
    "action's event store.",
  args: {
    action: arg.id({ description: "The action's name." }),
    dryRun: arg.boolean({ required: false, description: "Whether it only reports what it would do." }),
    force: arg.boolean({ required: false, description: "Whether it retires the action despite a `warning`." }),
  },
  resolve: ({ action, ...options }) => Actions.use((actions) => actions.retire(action, defined(options))),
})
