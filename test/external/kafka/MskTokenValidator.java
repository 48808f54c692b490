import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallback;

/** Stands in for MSK. It accepts a presigned URL of the access key "local" for eu-west-1, but cannot verify the signature. */
public class MskTokenValidator implements AuthenticateCallbackHandler {
  private static final List<String> REQUIRED =
      List.of("Action=kafka-cluster%3AConnect", "X-Amz-Credential=local%2F", "%2Feu-west-1%2Fkafka-cluster%2F", "X-Amz-Signature=");

  record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs)
      implements OAuthBearerToken {}

  public void handle(Callback[] callbacks) {
    if (!(callbacks[0] instanceof OAuthBearerValidatorCallback callback)) return;
    String url = new String(Base64.getUrlDecoder().decode(callback.tokenValue()));
    if (REQUIRED.stream().allMatch(url::contains)) {
      callback.token(new Token(callback.tokenValue(), Set.of(), System.currentTimeMillis() + 900_000, "relay", null));
    } else {
      callback.error("invalid_token", null, null);
    }
  }

  public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {}

  public void close() {}
}
