// my-plugins/clock.ts
import { Schema } from "effect"
import { EventsPlugin } from "blockwatcher/plugin/events"

export default EventsPlugin.make({
  name: "clock",
  event: Schema.Struct({ second: Schema.Int }),
  make: async () => ({
    latest: async () => Math.floor(Date.now() / 1000),
    after: async (last) => [{ position: last + 1, time: (last + 1) * 1000, events: [{ second: last + 1 }] }],
  }),
})
