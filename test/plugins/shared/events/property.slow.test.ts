// The suite `slow` runs these tests at their larger size.
import "./property.extended.test.ts"
