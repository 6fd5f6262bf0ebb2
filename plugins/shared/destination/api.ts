/** Sinks that post to people, with what the built-in chats share. Import it as `blockwatcher/plugin/destination`. */

export { type Card, defanged, fitted, plainText } from "./card.ts"
export { type Destination, DestinationPlugin, type DestinationTools } from "./user-destination.ts"
