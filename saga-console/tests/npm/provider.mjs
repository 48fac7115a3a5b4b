// An OpenID provider on loopback: `node provider.mjs NPM_FOLDER REDIRECT_URI CLIENT_SECRET ACCOUNTS_JSON`.
// It prints its issuer URL. Each line of input then selects a mode, and is echoed. It exits when the input ends.
// All pages are replaced, because the default ones load fonts from the internet.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";

const [folder, redirectUri, secret, accountsJson] = process.argv.slice(2);
const entry = createRequire(join(folder, "package.json")).resolve("oidc-provider");
const { default: Provider } = await import(pathToFileURL(entry));
const accounts = JSON.parse(accountsJson);

const server = createServer((request, response) => handle(request, response).catch((error) => response.end(`${error}`)));
await once(server.listen(0, "127.0.0.1"), "listening");
const issuer = `http://127.0.0.1:${server.address().port}`;
const page = (body) => `<!DOCTYPE html><title>Provider</title>${body}`;

function newKey(kid) {
  const pair = generateKeyPairSync("rsa", { modulusLength: 2048 });
  return Object.fromEntries(Object.entries(pair).map(([half, key]) => [half, { ...key.export({ format: "jwk" }), kid }]));
}

function newProvider(key) {
  return new Provider(issuer, {
    clients: [{ client_id: "console", client_secret: secret, redirect_uris: [redirectUri] }],
    jwks: { keys: [key.privateKey] },
    cookies: { keys: [secret] },
    pkce: { required: () => true },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    claims: { openid: ["sub"], profile: ["name", "realm_access", "https://shop.example/tenants", "team"] },
    conformIdTokenClaims: false,
    // Only the userinfo endpoint has `team`.
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: (use) => ({ ...accounts[sub], sub, ...(use === "id_token" && { team: undefined }) }),
    }),
    renderError: (context, error) => { context.body = page(JSON.stringify(error)); },
    features: {
      devInteractions: { enabled: false },
      rpInitiatedLogout: {
        logoutSource: (context, form) => {
          context.body = page(`${form}<button form="op.logoutForm" name="logout" value="yes">Leave the provider</button>`);
        },
        postLogoutSuccessSource: (context) => { context.body = page("You have left the provider"); },
      },
    },
  });
}

let key = newKey(randomUUID()), provider = newProvider(key), mode = "normal";

async function logIn(request, response, accountId) {
  if (!accountId) {
    response.setHeader("content-type", "text/html");
    return response.end(page('<form><label>Provider account <input name="account"></label></form>'));
  }
  if (!accounts[accountId]) return provider.interactionFinished(request, response, { error: "access_denied" });
  const grant = new provider.Grant({ accountId, clientId: "console" });
  grant.addOIDCScope("openid profile");
  return provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

async function handle(request, response) {
  const url = new URL(request.url, issuer);
  const json = (value) => response.setHeader("content-type", "application/json").end(JSON.stringify(value));
  if (url.pathname.startsWith("/interaction/")) return logIn(request, response, url.searchParams.get("account"));
  switch (`${mode} ${url.pathname}`) {
    case "other-key /jwks":
      return json({ keys: [newKey(key.publicKey.kid).publicKey] });
    case "other-user /me":
      return json({ sub: "somebody-else", team: "payments" });
    case "other-nonce /auth":
      url.searchParams.set("nonce", "other");
      request.url = url.pathname + url.search;
      break;
    case "redirect /jwks":
      if (!url.search) return response.writeHead(307, { location: "/jwks?moved" }).end();
  }
  return provider.callback()(request, response);
}

console.log(issuer);
for await (const line of createInterface({ input: process.stdin })) {
  mode = line;
  if (mode === "rotate") provider = newProvider(key = newKey(randomUUID()));
  console.log(line);
}
process.exit();
