export type { Address, EventOf, EventReader, EventsDefinition, EventsPlugin, Page } from "blockwatcher/plugin/events"
