import {
  Resources,
  type RewindCause,
  type RewindPreview,
  type RewindWarning,
} from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { arg, mutation } from "../mutation.ts"
import { readPage } from "../run.ts"
import { needs } from "../scopes.ts"
import { CursorInput, toCursor } from "./cursor.ts"
import { NetworkType } from "./refs.ts"

const RewindCauseType = builder.enumType("RewindCause", {
  description: "Why a rewind would leave sinks with other matches than they have now, or repeat what actions did.",
  values: {
    MONITOR_DELETED: {
      description: "The monitor is deleted, so its matches do not return. A ledger's payments are set aside.",
    },
    MONITOR_DISABLED: { description: "The monitor is disabled, so its matches do not return." },
    MONITOR_MOVED: { description: "The monitor watches another network, so its matches do not return." },
    MONITOR_INVALID: { description: "The monitor cannot run, so its matches do not return." },
    MONITOR_EDITED: {
      description:
        "Its selector, predicate or gate has changed, so its matches may not return. A ledger's payments that do not are set aside.",
    },
    SINK_REMOVED: { description: "The monitor and its routes do not name the sink, so it only gets retractions." },
    SINK_ADDED: { description: "The sink gets old matches that it never had." },
    BEFORE_EFFECTIVE_FROM: { description: "The monitor reads blocks from before it took effect." },
    LIST_GREW: { description: "Values of a list count in blocks from before they were added." },
    NOT_STORED: { description: "Matches were pruned, so they cannot be retracted and may be sent twice." },
    CALLS_REPEATED: { description: "Actions handle the matches again, and payouts without a key are parked." },
  } satisfies Record<RewindCause, unknown>,
})

const RewindWarningType = builder.objectRef<RewindWarning>("RewindWarning").implement({
  description: "A lasting change that a rewind would make to the matches of one monitor.",
  fields: (t) => ({
    cause: t.expose("cause", { type: RewindCauseType, description: "What has changed." }),
    monitor: t.exposeID("monitor", { description: "The monitor's id. It may be deleted." }),
    sinks: t.exposeIDList("sinks", { description: "The sinks that it concerns. Empty if only the feed is concerned." }),
    matches: t.exposeInt("matches", {
      nullable: true,
      description:
        "How many matches it concerns, for each of the sinks. Null if that is unknown, as when the nodes do not serve the blocks within ten seconds.",
    }),
    from: t.expose("from", { type: "BigInt", description: "The first block that it concerns." }),
    to: t.expose("to", { type: "BigInt", description: "The last block that it concerns." }),
    text: t.exposeString("text", { description: "All of this in a sentence." }),
  }),
})

const RewindPreviewType = builder.objectRef<RewindPreview>("RewindPreview").implement({
  description: "What a rewind would do.",
  fields: (t) => ({
    retracted: t.exposeInt("retracted", { description: "How many stored matches are after the cursor." }),
    warnings: t.expose("warnings", {
      type: [RewindWarningType],
      description:
        "Empty if every match returns to the same sinks and repeats no call, as long as the chain is the same.",
    }),
  }),
})

const rewindArgs = () => ({
  id: arg.id({ description: "The network's id." }),
  to: arg({ type: CursorInput, description: "The last cursor whose matches are kept." }),
  moveStart: arg.boolean({
    required: false,
    defaultValue: false,
    description: "Allows a position before the network's start, which then becomes the start.",
  }),
})

builder.queryField("previewRewind", (t) =>
  t.field({
    extensions: needs("operate"),
    type: RewindPreviewType,
    description:
      "What `rewindNetwork` would retract for good, or send for the first time. It is refused as the rewind would be. " +
      "Nothing is stored or sent.",
    args: rewindArgs(),
    resolve: (_, { id, to, moveStart }, context) => {
      const cursor = toCursor("to", to)
      const options = { moveStart: moveStart ?? false }
      return readPage(
        context,
        Resources.use((resources) => resources.previewRewind(id, cursor, options)),
      )
    },
  }),
)

mutation("rewindNetwork", {
  scope: "admin",
  type: NetworkType,
  description:
    "Rolls back everything after a cursor, like a reorg: retracts the stored matches, then reads again from " +
    "there with today's monitors (or stays paused). Ask `previewRewind` first; the result's `warning` repeats its " +
    "warnings. CONFLICT for a cursor after the " +
    "checkpoint, unless only events that wait for a read hold that back. Also CONFLICT before the start, " +
    "unless `moveStart` is set or the node has lost its chain.",
  args: rewindArgs(),
  resolve: ({ id, to, moveStart }) => {
    const cursor = toCursor("to", to)
    return Resources.use((resources) => resources.rewindNetwork(id, cursor, { moveStart: moveStart ?? false }))
  },
})
