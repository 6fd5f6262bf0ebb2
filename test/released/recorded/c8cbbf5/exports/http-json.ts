export type { default } from "blockwatcher/plugins/http-json"
