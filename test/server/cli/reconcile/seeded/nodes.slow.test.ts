// The suite `slow` runs these tests at their larger size.
import "./nodes.extended.test.ts"
