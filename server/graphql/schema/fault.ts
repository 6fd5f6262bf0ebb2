import { type Fault, faults, rowOf } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { readPage } from "../run.ts"
import { SeverityType } from "./severity.ts"

const FaultKindType = builder.enumType("FaultKind", {
  description: "What a fault belongs to.",
  values: {
    SERVER: { value: "server", description: "A server, its database, log or seed files." },
    NETWORK: { value: "network", description: "A network or its nodes." },
    SINK: { value: "sink", description: "A sink or its receiver." },
    MONITOR: { value: "monitor", description: "A monitor." },
    ROUTE: { value: "route", description: "A route." },
    SILENCE: { value: "silence", description: "A silence." },
    ACTION: { value: "action", description: "An action of the program." },
    WATCH: { value: "watch", description: "A watch, or some of its addresses." },
  } as const,
})

const FaultActionType = builder.enumType("FaultAction", {
  description: "Where a fault is repaired.",
  values: {
    EDIT: { description: "In the definition of its resource." },
    RESUME: { description: "By resuming its resource." },
    REPAIR_SINK: { description: "At the sink that `sink` names." },
    DEAD_LETTERS: { description: "Among the dead letters of its resource." },
  } as const,
})

const WORDING = builder.args((t) => ({
  commands: t.boolean({
    required: false,
    defaultValue: true,
    description: "False leaves out the commands and mutations that resume and replay, for a page with buttons.",
  }),
}))

const FaultType = builder.objectRef<Fault>("Fault").implement({
  description: "Something that needs an operator.",
  fields: (t) => ({
    kind: t.expose("kind", { type: FaultKindType, description: "What it belongs to." }),
    resource: t.exposeID("resource", {
      nullable: true,
      description:
        "The resource's id or the server's address. Null for this server, and for a count of further faults.",
    }),
    cause: t.exposeString("cause", { description: "A stable name, such as `node_down` or `sink_paused`." }),
    code: t.string({
      description:
        "Says more than `cause` if that is of several kinds, such as `samples_skipped` for a `monitor_error`.",
      resolve: ({ code, cause }) => code ?? cause,
    }),
    severity: t.expose("severity", {
      type: SeverityType,
      description: "CRITICAL if events go unseen or matches undelivered now, otherwise WARNING.",
    }),
    text: t.string({
      args: WORDING,
      description: "What is wrong. It may quote nodes and receivers.",
      resolve: ({ text, withoutCommands }, { commands }) => (commands === false && withoutCommands?.text) || text,
    }),
    remedy: t.string({
      args: WORDING,
      description: "What to do.",
      resolve: ({ remedy, withoutCommands }, { commands }) => (commands === false && withoutCommands?.remedy) || remedy,
    }),
    action: t.field({
      type: FaultActionType,
      nullable: true,
      description: "Null if only `remedy` can say it.",
      // A derived monitor has no editor.
      resolve: (fault) => (fault.resource === null || fault.watch !== undefined ? null : rowOf(fault).action),
    }),
    sink: t.exposeID("sink", { nullable: true, description: "The sink that holds up a network." }),
    since: t.expose("since", { type: "DateTime", nullable: true, description: "When it began, if that is known." }),
  }),
})

builder.queryField("faults", (t) =>
  t.field({
    type: [FaultType],
    description: "Everything that needs an operator, the critical faults first. It answers while the database is down.",
    resolve: (_, __, context) => readPage(context, faults),
  }),
)
