export type { Block, BlocksDefinition, BlocksPlugin, CallNode } from "blockwatcher/plugin/blocks"
