export type { ScriptConfig, ScriptsDirectory, default } from "blockwatcher/plugins/script"
