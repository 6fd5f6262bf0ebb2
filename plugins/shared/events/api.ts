/** Sources that are one Schema and a function that reads after a position. Import it as `blockwatcher/plugin/events`. */

export { Address } from "./fields.ts"
export type { EventOf } from "./monitor.ts"
export type { EventReader, Page } from "./pages.ts"
export { type EventsDefinition, EventsPlugin } from "./plugin.ts"
