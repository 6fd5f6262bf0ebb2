export type {
  HttpJsonConfig,
  HttpJsonEvent,
  HttpJsonSelector,
  default,
  httpJsonFields,
} from "blockwatcher/plugins/http-json"
