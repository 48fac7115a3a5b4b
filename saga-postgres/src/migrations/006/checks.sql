-- Argument validation for the public SQL functions. The functions that raise errors are not IMMUTABLE, because the
-- planner could then evaluate them even where a condition excludes the call.

CREATE FUNCTION {schema}.saga_check_name(what text, name text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF name IS NULL OR octet_length(name) NOT BETWEEN 1 AND 255 OR name ~ E'[\\x01-\\x1f\\x7f-\\x9f]' THEN
        RAISE invalid_parameter_value USING MESSAGE = format('%s must be 1 to 255 bytes of text without control characters', what);
    END IF;
END $$;

-- Rejects JSON that does not fit `shape`, the description of a Rust type in saga_definitions. Errors omit the value.
CREATE FUNCTION {schema}.saga_check_shape(place text, shape jsonb, given jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    form    text := CASE jsonb_typeof(shape) WHEN 'object' THEN (SELECT jsonb_object_keys(shape)) ELSE shape #>> '{}' END;
    parts   jsonb := shape -> form;
    actual  text := jsonb_typeof(given);
    wanted  text;
    missing text;
BEGIN
    wanted := CASE
        WHEN form = 'null' AND actual <> 'null' THEN 'null'
        WHEN form = 'bool' AND actual <> 'boolean' THEN 'true or false'
        WHEN form = 'number' AND actual <> 'number' THEN 'a number'
        WHEN form = 'text' AND actual <> 'string' THEN 'a text in quotes'
        WHEN form = 'integer' AND (given::text !~ '^-?[0-9]+$' OR given NOT BETWEEN parts -> 0 AND parts -> 1)
            THEN format('a whole number from %s to %s, without quotes', parts -> 0, parts -> 1)
        WHEN form IN ('list', 'tuple') AND actual <> 'array' THEN 'a list'
        WHEN form IN ('map', 'object') AND actual <> 'object' THEN 'an object'
    END;
    IF wanted IS NOT NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = format('%s has to be %s', place, wanted);
    ELSIF form = 'maybe' AND actual <> 'null' THEN
        PERFORM {schema}.saga_check_shape(place, parts, given);
    ELSIF form IN ('list', 'tuple') THEN
        PERFORM {schema}.saga_check_shape(place || '.' || e.number - 1, CASE form WHEN 'list' THEN parts ELSE parts -> (e.number::int - 1) END, e.value)
        FROM jsonb_array_elements(given) WITH ORDINALITY e (value, number);
    ELSIF form IN ('map', 'object') THEN
        SELECT names ->> 0 INTO missing FROM jsonb_array_elements(parts -> 'required') names
        WHERE NOT given ?| ARRAY(SELECT jsonb_array_elements_text(names));
        IF FOUND THEN
            RAISE invalid_parameter_value USING MESSAGE = format('%s.%s is missing', place, missing);
        END IF;
        PERFORM {schema}.saga_check_shape(place || '.' || e.key, CASE form WHEN 'map' THEN parts ELSE parts -> 'known' -> e.key END, e.value)
        FROM jsonb_each(given) e;
    ELSIF form = 'one_of' AND (actual = 'string' AND parts -> (given #>> '{}') IN ('null', '"any"')) IS NOT TRUE THEN
        PERFORM {schema}.saga_check_shape(place || '.' || v.key, coalesce(nullif(v.value, 'null'), '"null"'), given -> v.key)
        FROM jsonb_each(parts) v WHERE given = jsonb_build_object(v.key, given -> v.key);
        IF NOT FOUND THEN
            RAISE invalid_parameter_value USING MESSAGE = format('%s has to be one of %s', place,
                (SELECT string_agg(format(CASE v.value WHEN 'null' THEN '"%s"' ELSE '{"%s": ..}' END, v.key), ', ') FROM jsonb_each(parts) v));
        END IF;
    END IF;
END $$;

-- Returns JSON without whitespace and with sorted keys. The library hashes the same form for the digest of an input.
CREATE FUNCTION {schema}.saga_canonical(given jsonb) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    CASE jsonb_typeof(given)
    WHEN 'object' THEN
        RETURN (SELECT concat('{', string_agg(to_json(e.key) || ':' || {schema}.saga_canonical(e.value), ',' ORDER BY to_json(e.key)::text COLLATE "C"), '}')
                FROM jsonb_each(given) e);
    WHEN 'array' THEN
        RETURN (SELECT concat('[', string_agg({schema}.saga_canonical(e.value), ',' ORDER BY e.number), ']')
                FROM jsonb_array_elements(given) WITH ORDINALITY e (value, number));
    ELSE
        RETURN given::text;
    END CASE;
END $$;

-- Validates the shape and size of a value, and returns its canonical JSON.
CREATE FUNCTION {schema}.saga_payload(what text, shape jsonb, given jsonb) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    payload text := {schema}.saga_canonical(coalesce(given, 'null'));
BEGIN
    IF octet_length(payload) > 1048576 THEN
        RAISE invalid_parameter_value USING
            MESSAGE = format('the %s has %s bytes; the limit is 1048576: store it elsewhere, and pass a reference', what, octet_length(payload));
    END IF;
    PERFORM {schema}.saga_check_shape(what, shape, coalesce(given, 'null'));
    RETURN payload;
END $$;
