import { Effect, Schema } from "effect"
import { readMonitorYaml } from "../../../core/definitions/for-server.ts"
import { isTextTooDeep, type Match, type Problem } from "../../../core/model/for-server.ts"
import { type MessagePreview, Resources } from "../../../core/services/for-server.ts"
import { countRecent } from "../../../core/alarms/for-server.ts"
import { builder } from "../builder.ts"
import { toDefinition } from "../definition.ts"
import { type EngineError, invalid } from "../errors.ts"
import { MAX_PAGE, requireCount, toMonitorInput } from "../input.ts"
import { readPage, run } from "../run.ts"
import { needs } from "../scopes.ts"
import { MessageType } from "./message.ts"
import { MonitorInput } from "./monitor.ts"

/* What an editor asks about a monitor that is not stored. None of it writes, not even to the audit log. */

const ProblemType = builder.objectRef<Problem>("Problem").implement({
  description: "One reason why an input would be refused.",
  fields: (t) => ({
    path: t.exposeString("path", { description: "The field, such as `selector.event`; empty for the whole input." }),
    message: t.exposeString("message", { description: "What is wrong." }),
    start: t.exposeInt("start", {
      nullable: true,
      description: "In an expression: where the wrong part starts, in UTF-16 code units.",
    }),
    end: t.exposeInt("end", { nullable: true, description: "Where it ends, exclusive." }),
  }),
})

interface Check {
  readonly problems: ReadonlyArray<Problem>
  readonly warning: string | null
}

const check = (definition: Effect.Effect<unknown, EngineError, Resources>) =>
  definition.pipe(
    Effect.flatMap((monitor) => Resources.use((resources) => resources.putMonitor(monitor, { validateOnly: true }))),
    Effect.map(({ warning }): Check => ({ problems: [], warning })),
    Effect.catchTag("Refused", ({ problems }) => Effect.succeed<Check>({ problems, warning: null })),
  )

const CheckType = builder.objectRef<Check>("MonitorCheck")

CheckType.implement({
  description: "What `putMonitor` would say.",
  fields: (t) => ({
    problems: t.expose("problems", { type: [ProblemType], description: "Empty if the monitor is valid." }),
    warning: t.exposeString("warning", { nullable: true, description: "A probable mistake in a valid monitor." }),
  }),
})

interface Parsed extends Pick<Check, "problems"> {
  readonly input: unknown
}

const ParsedType = builder.objectRef<Parsed>("ParsedMonitor").implement({
  description: "A monitor that was written in YAML.",
  fields: (t) => ({
    input: t.field({
      type: "JSON",
      nullable: true,
      description: "Its definition as a `MonitorInput`; null if it has problems.",
      resolve: ({ input }) => input,
    }),
    problems: t.expose("problems", { type: [ProblemType], description: "Their messages name the line and column." }),
  }),
})

const parse = (text: string) =>
  readMonitorYaml(text).pipe(
    Effect.flatMap(({ input, locate }) =>
      Effect.map(check(Effect.succeed(input)), ({ problems }): Parsed => ({
        input: problems.length === 0 ? toMonitorInput(input) : null,
        problems: locate(problems),
      })),
    ),
    Effect.catchTag("Refused", ({ problems }) => Effect.succeed<Parsed>({ input: null, problems })),
  )

const PreviewType = builder.objectRef<MessagePreview>("MessagePreview").implement({
  description: "A message as a monitor would word it.",
  fields: (t) => ({
    message: t.expose("message", { type: MessageType, description: "The message." }),
    problem: t.exposeString("problem", {
      nullable: true,
      description: "Why the template failed, so that the message has the default sentence.",
    }),
  }),
})

const CountsType = builder.objectRef<{ counts: Array<string>; notes: Array<string> }>("RecentCounts").implement({
  description: "How often monitors would have fired lately.",
  fields: (t) => ({
    counts: t.exposeStringList("counts", { description: "For each monitor, a text such as `3 times in 7 d`." }),
    notes: t.exposeStringList("notes", { description: "The blocks that were read, and what went wrong." }),
  }),
})

const Payload = Schema.fromJsonString(
  Schema.Struct({
    id: Schema.String,
    monitor: Schema.String,
    network: Schema.String,
    event: Schema.Record(Schema.String, Schema.Json),
    alert: Schema.optionalKey(
      Schema.Struct({
        status: Schema.Literals(["firing", "resolved"]),
        key: Schema.String,
        since: Schema.Finite,
        id: Schema.String,
        reminder: Schema.optionalKey(Schema.Int),
        update: Schema.optionalKey(Schema.Literal(true)),
      }),
    ),
    sum: Schema.optionalKey(Schema.String.check(Schema.isPattern(/^\d{1,200}$/))),
    count: Schema.optionalKey(Schema.Int),
  }),
)

const matchOf = (payload: string, index: number): Match => {
  const match = isTextTooDeep(payload) ? undefined : Schema.decodeOption(Payload)(payload)
  if (match?._tag === "Some") return match.value
  throw invalid([{ path: `payloads.${index}`, message: "expected the `payload` of a backtest's match" }])
}

const MAX_COUNTED = 100

builder.queryFields((t) => ({
  checkMonitor: t.field({
    extensions: needs("admin"),
    type: CheckType,
    description: "Checks a monitor as `putMonitor` would, but not its `ifRevision`. It contacts no node.",
    args: { input: t.arg({ type: MonitorInput, description: "The monitor to check." }) },
    resolve: (_, { input }, context) => readPage(context, check(toDefinition(context, "monitor", input))),
  }),
  parseMonitorYaml: t.field({
    extensions: needs("admin"),
    type: ParsedType,
    description: "Reads a monitor as a seed file is read, and checks it as `checkMonitor` does.",
    args: { text: t.arg.string({ description: "One monitor in YAML, as `monitorSeedYaml` writes it." }) },
    resolve: (_, { text }, context) => readPage(context, parse(text)),
  }),
  previewMessage: t.field({
    extensions: needs("admin"),
    type: PreviewType,
    description: "Words matches of a backtest with another title or template. It contacts no node.",
    args: {
      input: t.arg({ type: MonitorInput, description: "The monitor, which need not exist." }),
      payloads: t.arg.stringList({ description: "The `payload` of one match, or those of one emission." }),
    },
    resolve: async (_, { input, payloads }, context) => {
      requireCount("payloads", payloads, MAX_PAGE)
      const matches = payloads.map(matchOf)
      const monitor = await run(context, toDefinition(context, "monitor", input))
      return readPage(
        context,
        Resources.use((resources) => resources.previewMessage(monitor, matches)),
      )
    },
  }),
  countRecentMatches: t.field({
    extensions: needs("admin"),
    type: CountsType,
    description: "Backtests monitors together, over as many of the newest blocks as the node serves in eight seconds.",
    args: { inputs: t.arg({ type: [MonitorInput], description: `1 to ${MAX_COUNTED} monitors of one network.` }) },
    resolve: async (_, { inputs }, context) => {
      requireCount("inputs", inputs, MAX_COUNTED)
      const definitions = await run(
        context,
        Effect.forEach(inputs, (input) =>
          Effect.map(toDefinition(context, "monitor", input), (monitor) => ({
            ...monitor,
            id: input.id,
            selector: monitor["selector"],
          })),
        ),
      )
      const { of, notes } = await run(
        context,
        Resources.use((resources) => countRecent(resources, definitions)),
      )
      return { counts: inputs.map(({ id }) => of([id])), notes: [...notes] }
    },
  }),
}))
