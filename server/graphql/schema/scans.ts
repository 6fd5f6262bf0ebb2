import { Activity, type StreamScan } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { readPage } from "../run.ts"

const StreamScanType = builder.objectRef<StreamScan>("StreamScan").implement({
  description: "How far a Stream of an embedding program has come in reading a network's history from the node.",
  fields: (t) => ({
    network: t.exposeID("network", { description: "The network's id." }),
    monitors: t.exposeString("monitors", { description: "The ids of the Stream's first few monitors, for people." }),
    block: t.expose("block", { type: "BigInt", description: "The last block that it has read." }),
    to: t.expose("to", { type: "BigInt", description: "The block that it reads up to." }),
  }),
})

builder.queryFields((t) => ({
  streamScans: t.field({
    type: [StreamScanType],
    description: "The Streams that are reading from a node what the feed lacks. It lags by up to two seconds.",
    resolve: (_, __, context) =>
      readPage(
        context,
        Activity.use(({ scans }) => scans),
      ),
  }),
}))
