export type { ScriptsDirectory, default } from "blockwatcher/plugins/script"
